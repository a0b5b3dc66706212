// @ts-check

// The driver takes the address and the login from the environment.
module.exports = {
  verbose: true,
  dialect: "postgresql",
  schema: "./schema.js",
  schemaFilter: ["public", "billing"],
  dbCredentials: { url: "postgresql://" },
};
