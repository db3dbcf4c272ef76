// The parts of Node.js that the tests and the guide use, so that they compile without @types/node.
declare const process: {
  argv: string[]; env: Record<string, string | undefined>; stdin: unknown; exit(status: number): never;
};
declare function gc(): void;

declare module "node:readline" {
  export function createInterface(options: { input: unknown }): AsyncIterable<string>;
}

declare module "node:assert" {
  export function deepStrictEqual(actual: unknown, expected: unknown): void;
}
