// The parts of Node.js that write_tarball.js imports, so that its types are checked without @types/node.

declare module "node:buffer" {
  export class Buffer extends Uint8Array {
    static alloc(bytes: number): Buffer;
    static byteLength(text: string): number;
    static concat(parts: Uint8Array[]): Buffer;
    write(text: string, offset?: number): number;
    writeUInt16LE(value: number, offset: number): number;
  }
}

declare module "node:fs" {
  export function mkdirSync(path: string, options: { recursive: true }): void;
  export function readFileSync(path: string): Uint8Array;
  export function readdirSync(path: string, options: { withFileTypes: true }):
    { name: string; isDirectory(): boolean }[];
  export function writeFileSync(path: string, content: Uint8Array): void;
}

declare module "node:path" {
  export function dirname(path: string): string;
  export function resolve(path: string): string;
}

declare module "node:process" {
  export const argv: string[];
}

declare module "node:zlib" {
  export function gzipSync(data: Uint8Array): Uint8Array;
}
