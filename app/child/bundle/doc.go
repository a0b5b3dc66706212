// Package bundle uses esbuild to bundle an application's sources into one module, and maps
// positions in the module back to the sources.
//
// esbuild has no access to the file system: this package resolves imports against the file names of
// the deployment.
//
// It imports no other Trivet package.
package bundle
