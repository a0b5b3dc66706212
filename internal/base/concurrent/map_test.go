package concurrent

import "testing"

func TestFirstUsersShareOneMap(t *testing.T) {
	keys := []int{1, 2, 3, 4}
	for range 1000 {
		var m Map
		Each(keys, func(key int) { m.Store(key, -key) })

		for _, key := range keys {
			if got, _ := m.Load(key); got != -key {
				t.Fatalf("key %d has %v, want %d", key, got, -key)
			}
		}
	}
}
