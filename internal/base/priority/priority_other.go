//go:build !linux

package priority

// Lower does nothing, because only Linux has a niceness for each thread.
func Lower(int) {}
