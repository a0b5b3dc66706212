// Package kernel has the system calls of Linux that tests use. On other systems they return
// [errors.ErrUnsupported], so that the tests compile, and skip with need.Kernel.
package kernel
