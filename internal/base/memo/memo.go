// Package memo caches values while a generation, such as an engine.Generation, is unchanged.
package memo

import "sync"

// Cache holds the values of one generation. Load the generation before computing a value, so that the
// value is never older than its generation. The zero Cache is ready for use. It is safe for concurrent use.
//
// It has no methods, because Go would compile those again in each package that can reach a Cache.
type Cache[K comparable, V any] struct {
	mu   sync.Mutex // protects the fields below
	asOf uint64
	all  map[K]V
}

// maxEntries limits the size of a Cache.
const maxEntries = 10_000

// Get returns the value cached for key at generation asOf, or calls find and caches its result.
func Get[K comparable, V any](c *Cache[K, V], asOf uint64, key K, find func() (V, error)) (V, error) {
	if v, known := Lookup(c, asOf, key); known {
		return v, nil
	}

	v, err := find()
	if err == nil {
		Keep(c, asOf, key, v)
	}
	return v, err
}

// Lookup returns the value cached for key at generation asOf, if there is one.
func Lookup[K comparable, V any](c *Cache[K, V], asOf uint64, key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, known := c.all[key]
	return v, known && c.asOf == asOf
}

// Keep caches a value, unless the cache is already at a later generation.
func Keep[K comparable, V any](c *Cache[K, V], asOf uint64, key K, v V) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.asOf > asOf {
		return
	}

	if c.all == nil || c.asOf < asOf || len(c.all) >= maxEntries {
		c.asOf = asOf
		c.all = map[K]V{}
	}
	c.all[key] = v
}
