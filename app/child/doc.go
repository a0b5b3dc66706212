// Package child implements the process in which an application is built or run.
//
// [Main] enters the sandbox before it reads any code. After that the process has only its pipes to
// the node. An event loop gives each frame and each timer one turn in the isolate, and charges the
// turn's CPU time to its event. The web APIs are implemented by the modules in js, with the help of
// package native.
//
// Only cmd/trivet imports this package.
package child
