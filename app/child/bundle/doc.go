// Package bundle uses esbuild to bundle an application's sources into one module, and maps
// positions in the module back to the sources.
//
// In a developer's folder, esbuild resolves imports itself. An upload is bundled in the sandbox,
// which has no file system, so this package resolves its imports against the uploaded file names.
// The tests give both resolvers the same projects.
package bundle
