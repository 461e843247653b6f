// Vitest's global setup. It runs once, before the test files start their JVMs.
export { prepareJava as setup } from "./support/java.ts";
