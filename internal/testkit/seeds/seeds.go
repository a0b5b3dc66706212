// Package seeds provides the seeds of randomized tests. They are the same in every run, so that a
// result belongs to its commit. TRIVET_SEED chooses others, and `make test-release` sets it afresh.
package seeds

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
)

// First returns the value of TRIVET_SEED, or 0 if that is unset. It panics if the value is not a
// number, because the test would otherwise run other cases than were asked for.
func First() uint64 {
	text := cmp.Or(os.Getenv("TRIVET_SEED"), "0")

	first, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		panic(fmt.Sprintf("TRIVET_SEED is %q; set it to a whole number from 0", text))
	}
	return first
}

// List returns count consecutive seeds, beginning with [First].
func List(count int) []uint64 {
	list := make([]uint64, count)
	for i := range list {
		list[i] = First() + uint64(i)
	}
	return list
}

// Rand returns a generator that is seeded with [First]. Each stream gives other numbers.
func Rand(stream uint64) *rand.Rand {
	return rand.New(rand.NewPCG(First(), stream))
}
