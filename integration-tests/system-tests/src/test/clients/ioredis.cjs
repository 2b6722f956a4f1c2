// An application with ioredis at its defaults: node ioredis.cjs GROUP USER PASSWORD TIMEOUT_MILLIS SENTINEL...
// Sets the key on each input line, and prints one line for each: "ok" or the error.
const Redis = require("ioredis");
const [group, username, password, timeout, ...sentinels] = process.argv.slice(2);
const redis = new Redis({
  sentinels: sentinels.map((sentinel) => {
    const at = sentinel.lastIndexOf(":");
    return { host: sentinel.slice(0, at), port: Number(sentinel.slice(at + 1)) };
  }),
  name: group,
  username,
  password,
  commandTimeout: Number(timeout),
});
let problem = "";
redis.on("error", (error) => (problem = String(error)));
require("readline")
  .createInterface({ input: process.stdin })
  .on("line", (key) =>
    redis.set(key, "1").then(
      () => console.log("ok"),
      (error) => console.log(`${error} ${problem}`.replaceAll("\n", " ")),
    ),
  )
  .on("close", () => redis.disconnect());
