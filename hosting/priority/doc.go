// Package priority gives mail precedence over sites for the CPU.
//
// Goroutines have no priorities, so each step of a delivery would queue behind all site requests. A
// [Gate] observes mail connections to learn when a command is being processed, and pauses busy
// sites meanwhile.
package priority
