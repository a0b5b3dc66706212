// Pages import their scripts by names that the server resolves.
declare module "asset:*";
