import { unseenDurables } from "./durables.ts";
import { runScenes } from "./run-scenes.ts";

runScenes("a durable subscription that no connector has seen", unseenDurables);
