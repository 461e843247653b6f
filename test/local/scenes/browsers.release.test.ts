import { browsers } from "./browsers.ts";
import { runScenes } from "./run-scenes.ts";

runScenes("browsing queues and preserving headers", browsers);
