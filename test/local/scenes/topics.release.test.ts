import { runScenes } from "./run-scenes.ts";
import { topics } from "./topics.ts";

runScenes("forwarding topic messages", topics);
