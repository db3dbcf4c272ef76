// Prints the public API of the TypeScript client, one fact a line, so that an addition changes no existing line.
// Usage: node typescript_api.cjs CLIENT_FOLDER TSC_PROGRAM
const fs = require("fs");
const path = require("path");

const [folder, tsc] = process.argv.slice(2);
const ts = require(path.join(fs.realpathSync(tsc), "../../lib/typescript.js"));
const manifest = JSON.parse(fs.readFileSync(path.join(folder, "package.json"), "utf8"));
const { config } = ts.readConfigFile(path.join(folder, "tsconfig.json"), ts.sys.readFile);
const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, folder);
const program = ts.createProgram(fileNames, options);
const checker = program.getTypeChecker();
const index = checker.getSymbolAtLocation(program.getSourceFile(path.join(folder, "src/index.ts")));

function printType(name, type) {
  for (const each of type.isUnion() ? type.types : [type]) {
    const signatures = each.getCallSignatures();
    signatures.forEach((signature) => printSignature(name, signature));
    if (signatures.length > 0) continue;
    console.log(`${name}: ${checker.typeToString(each, undefined, ts.TypeFormatFlags.NoTruncation)}`);
  }
}

function printSignature(name, signature) {
  signature.parameters.forEach(({ valueDeclaration }, place) => {
    const parameter = `${name} parameter ${place + 1}`;
    if (checker.isOptionalParameter(valueDeclaration)) console.log(`${parameter} is optional`);
    printType(parameter, checker.getTypeAtLocation(valueDeclaration));
  });
  printType(`${name} result`, signature.getReturnType());
}

console.log(`package ${manifest.name}, ${manifest.type}`);
for (const alias of checker.getExportsOfModule(index)) {
  const symbol = checker.getAliasedSymbol(alias);
  const { name } = alias;
  if (symbol.valueDeclaration) {
    const value = checker.getTypeOfSymbolAtLocation(symbol, symbol.valueDeclaration);
    value.getCallSignatures().forEach((signature) => printSignature(name, signature));
    value.getConstructSignatures().forEach((signature) => printSignature(`new ${name}`, signature));
  }
  if (symbol.flags & ts.SymbolFlags.TypeAlias) printType(name, checker.getDeclaredTypeOfSymbol(symbol));
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) continue;
  for (const member of checker.getDeclaredTypeOfSymbol(symbol).getProperties()) {
    const [declaration] = member.declarations;
    const isPrivate = ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private;
    if (isPrivate || program.isSourceFileDefaultLibrary(declaration.getSourceFile())) continue;
    printType(`${name}.${member.name}`, checker.getTypeOfSymbolAtLocation(member, declaration));
  }
}
