package concurrent

import (
	"sync"
	"sync/atomic"
)

// Map is a [sync.Map] for the fields of types that many packages use. Go would compile the generic
// code inside a sync.Map again in each of those packages. The zero Map is ready for use.
type Map struct {
	hidden atomic.Value // a *sync.Map
}

// inner returns the sync.Map of m. As a method, it would show that type to the compiler.
func inner(m *Map) *sync.Map {
	if found, ok := m.hidden.Load().(*sync.Map); ok {
		return found
	}

	m.hidden.CompareAndSwap(nil, new(sync.Map))
	return m.hidden.Load().(*sync.Map)
}

// Load calls [sync.Map.Load].
func (m *Map) Load(key any) (value any, ok bool) { return inner(m).Load(key) }

// Store calls [sync.Map.Store].
func (m *Map) Store(key, value any) { inner(m).Store(key, value) }

// LoadOrStore calls [sync.Map.LoadOrStore].
func (m *Map) LoadOrStore(key, value any) (actual any, loaded bool) {
	return inner(m).LoadOrStore(key, value)
}

// Delete calls [sync.Map.Delete].
func (m *Map) Delete(key any) { inner(m).Delete(key) }

// Clear calls [sync.Map.Clear].
func (m *Map) Clear() { inner(m).Clear() }

// Range calls [sync.Map.Range].
func (m *Map) Range(yield func(key, value any) bool) { inner(m).Range(yield) }
