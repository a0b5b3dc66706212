package app

import (
	"container/list"
	"slices"
	"strings"
	"sync"
	"time"
)

// Cache implements env.CACHE, an LRU cache in this node's memory. The zero value is ready to use.
type Cache struct {
	mu    sync.Mutex
	byKey map[string]*list.Element
	byUse list.List // holds cached values, most recently used first
	size  int64
}

// responseMark begins the keys under which caches.js stores responses.
const responseMark = "\x00"

type cached struct {
	key     string
	value   []byte
	expires time.Time // zero: never
}

func (c cached) size() int64 { return int64(len(c.key) + len(c.value) + 256) }
func (c cached) fresh() bool { return c.expires.IsZero() || time.Now().Before(c.expires) }

func (c *Cache) get(key string) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	element := c.byKey[key]
	if element == nil || !element.Value.(cached).fresh() {
		return nil, false
	}
	c.byUse.MoveToFront(element)
	return element.Value.(cached).value, true
}

func (c *Cache) put(entry cached, limit int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey == nil {
		c.byKey = map[string]*list.Element{}
	}
	c.drop(c.byKey[entry.key])
	c.byKey[entry.key] = c.byUse.PushFront(entry)
	for c.size += entry.size(); c.size > limit; {
		c.drop(c.byUse.Back())
	}
}

func (c *Cache) delete(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop(c.byKey[key])
}

func (c *Cache) drop(element *list.Element) {
	if element != nil {
		entry := c.byUse.Remove(element).(cached)
		delete(c.byKey, entry.key)
		c.size -= entry.size()
	}
}

func (c *Cache) keys(prefix string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := []string{}
	for key, element := range c.byKey {
		if strings.HasPrefix(key, prefix) && !strings.HasPrefix(key, responseMark) &&
			element.Value.(cached).fresh() {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

type cacheCall struct {
	Key string
	TTL *float64 // seconds
}

func (e *event) cacheGet(c cacheCall, _ []byte) (reply, error) {
	value, found := e.Cache.get(c.Key)
	return reply{head: found, body: value}, nil
}

func (e *event) cachePut(c cacheCall, value []byte) (reply, error) {
	entry := cached{key: c.Key, value: slices.Clone(value)}
	if c.TTL != nil {
		entry.expires = time.Now().Add(time.Duration(max(0, min(*c.TTL, 1e9)) * float64(second)))
	}
	if entry.size() > e.Limits.of(CacheSize) {
		return reply{}, e.Limits.exceeded(CacheSize)
	}
	e.Cache.put(entry, e.Limits.of(CacheSize))
	return reply{}, nil
}

func (e *event) cacheDelete(c cacheCall, _ []byte) (reply, error) {
	_, found := e.Cache.get(c.Key)
	e.Cache.delete(c.Key)
	return reply{head: found}, nil
}

// cacheList lists keys by prefix. It scans every key, so it counts against the query limit.
func (e *event) cacheList(c cacheCall, _ []byte) (reply, error) {
	if err := e.spend(Queries, 1); err != nil {
		return reply{}, err
	}
	return reply{head: e.Cache.keys(c.Key)}, nil
}
