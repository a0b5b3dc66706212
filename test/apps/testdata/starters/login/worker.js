import { env } from "cloudflare:workers";
import { betterAuth } from "better-auth";

const auth = betterAuth({
  database: env.USERS,
  secret: env.BETTER_AUTH_SECRET,
  emailAndPassword: { enabled: true },
  telemetry: { enabled: false },
});

export default { fetch: (request) => auth.handler(request) };
