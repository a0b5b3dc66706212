// @ts-check
// Describes a machine without hardware, as Workers do. The node's machine stays hidden.

export default {
  EOL: "\n",
  devNull: "/dev/null",
  constants: { signals: {}, errno: {} },
  arch: () => "x64",
  machine: () => "x86_64",
  platform: () => "linux",
  type: () => "Linux",
  release: () => "",
  version: () => "",
  endianness: () => "LE",
  hostname: () => "localhost",
  homedir: () => "/tmp/",
  tmpdir: () => "/tmp/",
  availableParallelism: () => 1,
  cpus: () => [],
  loadavg: () => [0, 0, 0],
  freemem: () => 0,
  totalmem: () => 0,
  uptime: () => 0,
  networkInterfaces: () => ({}),
};
