// The parts of Node.js that the client imports, so that it compiles without @types/node.

// Node.js 18 has no global `crypto`.
declare module "node:crypto" {
  export function randomUUID(): string;
}

declare module "node:async_hooks" {
  export class AsyncLocalStorage<Store> {
    run<T>(store: Store, job: () => T): T;
    getStore(): Store | undefined;
    disable(): void;
  }
}
