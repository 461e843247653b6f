import { crossing } from "./crossing.ts";
import { runScenes } from "./run-scenes.ts";

runScenes("forwarding queue messages", crossing);
