// The one function of Node.js that the client imports, so that it compiles without @types/node.
// Node.js 18 has no global `crypto`.
declare module "node:crypto" {
  export function randomUUID(): string;
}
