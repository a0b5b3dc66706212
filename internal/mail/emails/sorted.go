package emails

import (
	"cmp"

	"github.com/tidwall/btree"
)

// This file puts the B-trees behind interfaces. Go would otherwise compile all their methods again in
// each package that uses the mail service.

// sortedSet is a [btree.BTreeG] without locks.
type sortedSet[T any] interface {
	Len() int
	Get(key T) (T, bool)
	GetAt(position int) (T, bool)
	Items() []T
	Scan(yield func(T) bool)
	Set(T) (T, bool)
	Load(T) (T, bool)
	Delete(key T) (T, bool)
}

func newSortedSet[T any](less func(a, b T) bool) sortedSet[T] {
	return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
}

// copySet returns a copy that shares its nodes with s until either changes.
func copySet[T any](s sortedSet[T]) sortedSet[T] { return s.(*btree.BTreeG[T]).Copy() }

// sortedMap is a [btree.Map].
type sortedMap[K cmp.Ordered, V any] interface {
	Get(K) (V, bool)
	Ascend(from K, yield func(K, V) bool)
	Set(K, V) (V, bool)
	Load(K, V) (V, bool)
	Delete(K) (V, bool)
	PopMin() (K, V, bool)
}

func newSortedMap[K cmp.Ordered, V any]() sortedMap[K, V] { return new(btree.Map[K, V]) }

// copyMap is like [copySet].
func copyMap[K cmp.Ordered, V any](m sortedMap[K, V]) sortedMap[K, V] {
	return m.(*btree.Map[K, V]).Copy()
}
