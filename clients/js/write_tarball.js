// Writes the files of a folder as an npm tarball, and prints its absolute path.
// Usage: node write_tarball.js FOLDER TARBALL
//
// The bytes depend only on the names and contents of the files. The systems' tar programs differ in their options and
// headers, and the builds of zlib in their output, so this writes both formats itself and compresses nothing.
/// <reference path="pack_builtins.d.ts" />
import { Buffer } from "node:buffer";
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { argv } from "node:process";
import { gzipSync } from "node:zlib";

const TAR_BLOCK_BYTES = 512;
const TAR_NAME_BYTES_MAX = 100;
const DEFLATE_BLOCK_BYTES_MAX = 65535;
// The method is deflate. There is no name, no time and no operating system.
const GZIP_HEADER = Uint8Array.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255]);
const GZIP_TRAILER_BYTES = 8;

/** @type {(folder: string, prefix: string) => Uint8Array[]} */
function tarEntries(folder, prefix) {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((one, other) => one.name < other.name ? -1 : 1);
  return entries.flatMap((entry) => {
    const [path, name] = [`${folder}/${entry.name}`, `${prefix}/${entry.name}`];
    if (entry.isDirectory()) return tarEntries(path, name);
    const content = readFileSync(path);
    return [tarHeader(name, content.length), content, Buffer.alloc(-content.length & (TAR_BLOCK_BYTES - 1))];
  });
}

/** @type {(name: string, size: number) => Buffer} */
function tarHeader(name, size) {
  if (Buffer.byteLength(name) > TAR_NAME_BYTES_MAX) throw new Error(`the name ${name} is too long for tar`);
  /** @type {(value: number, bytes: number) => string} */
  const octal = (value, bytes) => `${value.toString(8).padStart(bytes - 1, "0")}\0`;
  const header = Buffer.alloc(TAR_BLOCK_BYTES);
  header.write(name);
  // These are the mode, the owner, the group, the size, the time, blanks for the checksum, and the type.
  header.write(`${octal(0o644, 8)}${octal(0, 8)}${octal(0, 8)}${octal(size, 12)}${octal(0, 12)}        0`, 100);
  header.write("ustar\x0000", 257);
  header.write(octal(header.reduce((sum, byte) => sum + byte, 0), 7), 148);
  return header;
}

/** @type {(data: Uint8Array) => Uint8Array} */
function gzipUncompressed(data) {
  const parts = [GZIP_HEADER];
  for (let start = 0; start < data.length; start += DEFLATE_BLOCK_BYTES_MAX) {
    const block = data.subarray(start, start + DEFLATE_BLOCK_BYTES_MAX);
    const head = Buffer.alloc(5);
    head[0] = start + block.length === data.length ? 1 : 0;
    head.writeUInt16LE(block.length, 1);
    head.writeUInt16LE(block.length ^ 0xffff, 3);
    parts.push(head, block);
  }
  // The trailer has the checksum and the length of the data, however it is compressed.
  return Buffer.concat([...parts, gzipSync(data).subarray(-GZIP_TRAILER_BYTES)]);
}

const [source, target] = argv.slice(2).map((each) => resolve(each));
const archive = Buffer.concat([...tarEntries(source, "package"), Buffer.alloc(2 * TAR_BLOCK_BYTES)]);
mkdirSync(dirname(target), { recursive: true });
writeFileSync(target, gzipUncompressed(archive));
console.log(target);
