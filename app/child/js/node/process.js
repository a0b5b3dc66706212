// @ts-check
// The process object. It reveals nothing about the node's machine.

import { decode, native } from "../idl.js";
import { environment } from "../lazy.js";
import { getBuiltinModule } from "./builtin.js";
import { nextTick, unsupported } from "./common.js";
import { EventEmitter } from "./events.js";

/** @param {number} fd @param {Function} log */
const logStream = (fd, log) =>
  Object.assign(new EventEmitter(), {
    fd,
    isTTY: false,
    /** @param {unknown} chunk @param {any[]} rest */
    write(chunk, ...rest) {
      log((typeof chunk === "string" ? chunk : decode(chunk)).replace(/\n$/, ""));
      if (typeof rest.at(-1) === "function") nextTick(rest.at(-1));
      return true;
    },
  });

function hrtime([seconds, nanoseconds] = [0, 0]) {
  const elapsed = native("now") - seconds * 1e3 - nanoseconds / 1e6;
  return [Math.floor(elapsed / 1e3), (elapsed % 1e3) * 1e6];
}
hrtime.bigint = () => BigInt(native("now")) * 1000000n;

export const process = Object.assign(new EventEmitter(), {
  env: environment,
  getBuiltinModule,
  nextTick,
  hrtime,
  title: "trivet",
  platform: "linux",
  arch: "x64",
  pid: 1,
  argv: [],
  execArgv: [],
  features: {},
  release: {},
  version: "v22.19.0",
  versions: { node: "" }, // with a version here, packages expect files and sockets
  stdout: logStream(1, console.log),
  stderr: logStream(2, console.error),
  cwd: () => "/",
  uptime: () => native("now") / 1e3,
  /** @param {unknown} warning */
  emitWarning: (warning) => console.warn(warning),
  exit: () => unsupported("process.exit"),
});

export default process;
