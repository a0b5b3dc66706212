package catalog

import (
	"slices"
	"sync"

	"trivet/pgsql"
	"trivet/pgsql/schema"
)

// source holds everything that a catalogue is built from. The version alone does not identify it: a
// rollback frees the number, and a comment or an enum does not change it.
type source struct {
	database, ownerName string
	allViews, dumping   bool
	version             int64
	objects             []schema.Object
	notes               []schema.Note
}

func (a source) equal(b source) bool {
	return a.database == b.database && a.allViews == b.allViews && a.dumping == b.dumping &&
		a.ownerName == b.ownerName && a.version == b.version && slices.Equal(a.objects, b.objects) &&
		slices.Equal(a.notes, b.notes)
}

// seen is the schema that a session read last.
type seen struct {
	schema  *schema.Schema
	owner   string
	objects []schema.Object
	dump    *catalog // is not shared, because it also depends on the rows
}

func (s *Session) dumping() bool { return s.Dumping != nil && s.Dumping() }

// load returns the catalogue of the current schema, and builds it if necessary.
func (s *Session) load(memory Memory) *catalog {
	current := pgsql.Must(s.Schema())
	if s.seen.schema != current {
		owner := Owner
		if s.Owner != nil && current.IsPostgreSQL() {
			owner = pgsql.Must(s.Owner())
		}
		// Listing the tables compiles all views, and only the other dialects have shadow tables.
		isShadow := "name IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')"
		if current.IsPostgreSQL() {
			isShadow = "false"
		}
		s.seen = seen{schema: current, owner: owner, objects: pgsql.Must(current.Objects(
			`name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name NOT GLOB 'trivet_temp_*' AND NOT ` + isShadow + `
			ORDER BY type IN ('index', 'trigger')`))}
	}
	from := source{s.Database, s.seen.owner, s.AllViews, s.dumping(), current.Version, s.seen.objects,
		s.seen.notes()}
	if from.dumping {
		if s.seen.dump == nil || !s.seen.dump.equal(from) {
			s.seen.dump = s.build(from, current, nil, memory)
		}
		return s.seen.dump
	}
	c := shared.find(s.Database)
	if c == nil || !c.equal(from) {
		c = s.build(from, current, c, memory)
		shared.keep(c)
	}
	s.seen.objects = c.objects // the same strings compare quickly, and are in memory once
	return c
}

// notes returns the schema's notes, without the counters of sequences.
func (s seen) notes() []schema.Note {
	if !slices.ContainsFunc(s.objects, func(o schema.Object) bool {
		return o.Name == schema.NotesTable
	}) {
		return nil
	}
	var notes []schema.Note
	for _, r := range pgsql.Must(s.schema.Read("SELECT format('%s', kind), format('%s', name), "+
		"format('%s', part), format('%s', iif(kind = ?, '', value)) FROM "+schema.NotesTable,
		schema.SequenceNote)) {
		notes = append(notes, schema.Note{Kind: r[0].(string), Name: r[1].(string),
			Part: r[2].(string), Value: r[3].(string)})
	}
	return notes
}

// maxCached limits the memory of the cached catalogues other than the newest, in bytes.
const maxCached = 32 << 20

// cache holds the latest catalogue of each database, the most recently used first. A session uses
// one, or a part, only if it has all that it was built from, so the cache needs no access control.
type cache struct {
	mu       sync.Mutex
	catalogs []*catalog
}

var shared cache

func (k *cache) find(database string) *catalog {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i, c := range k.catalogs {
		if c.database == database {
			copy(k.catalogs[1:], k.catalogs[:i])
			k.catalogs[0] = c
			return c
		}
	}
	return nil
}

func (k *cache) keep(newest *catalog) {
	k.mu.Lock()
	defer k.mu.Unlock()
	kept, size := []*catalog{newest}, int64(0)
	for _, c := range k.catalogs {
		if size += c.size; size <= maxCached && c.database != newest.database {
			kept = append(kept, c)
		}
	}
	k.catalogs = kept
}
