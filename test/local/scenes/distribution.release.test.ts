import { rates } from "./rates.ts";
import { runScenes } from "./run-scenes.ts";
import { shares } from "./shares.ts";

runScenes("rate limits and message distribution", [...rates, ...shares]);
