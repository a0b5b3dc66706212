// Package app runs applications: JavaScript modules with the handlers of Cloudflare Workers.
//
// Application code never runs in this process. A [Pool] starts sandboxed child processes of the
// same binary. A [Runner] is one program with its variables and [Limits]; it passes each request,
// message and scheduled run to its child as an event. The child can act only by calling back to the
// runner, which counts the calls and serves them from the bindings in its [Config].
//
// The package does not depend on sites or on the replicated state. DESIGN.md gives the reasons.
package app
