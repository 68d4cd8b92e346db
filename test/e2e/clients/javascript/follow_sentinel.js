// ioredis follows failovers. The arguments are the ports of the Sentinels.
const { once } = require("node:events");
const Redis = require("ioredis");

async function main() {
  const sentinels = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
  const primary = new Redis({ sentinels, name: "main", failoverDetector: true });
  for (const stage of ["start", "planned", "killed"]) {
    if (stage !== "start") {
      console.log("ask", stage);
      await once(process.stdin, "data");
    }
    await primary.set(stage, 1);
    console.log("ok", stage);
  }
  process.exit(0);
}

main();
