// Package project reads a developer's project, and packs it in the layout of a deployment.
//
// A project is a folder with an app.ts or app.js, a wrangler configuration, or a _worker.js. Of
// the last two, only what the configuration names is packed: the assets as public/, the migrations
// as migrations/, and the rest as a manifest. The command line packs folders and the node packs
// uploads of source, so nothing after this package knows wrangler's formats.
package project
