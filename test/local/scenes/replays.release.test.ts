import { replays } from "./replays.ts";
import { runScenes } from "./run-scenes.ts";

runScenes("selectors and replay across links", replays);
