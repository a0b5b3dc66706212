package dnsprovider

import (
	"slices"
	"strings"
)

// types are the record types that a [Provider] reads and writes.
var types = []string{"CNAME", "A", "AAAA", "MX", "SRV", "TXT"}

// Record is a DNS record.
type Record struct {
	Name string `json:"name"` // in lower case, without a final dot
	Type string `json:"type"`
	// Value is the record's data as in a zone file, with absolute names in lower case. For TXT it
	// is the joined text, without quotes.
	Value string `json:"value"`
	TTL   int    `json:"ttl"` // seconds

	native any // the record as the backend read it, which the backend needs to remove it
}

// Equal reports whether two records have the same name, type and value.
func (r Record) Equal(other Record) bool { return r.sameSet(other) && r.Value == other.Value }

// In reports whether records has one that equals r.
func (r Record) In(records []Record) bool { return slices.ContainsFunc(records, r.Equal) }

// IsAddress reports whether r is an A or AAAA record.
func (r Record) IsAddress() bool { return r.Type == "A" || r.Type == "AAAA" }

func (r Record) sameSet(other Record) bool { return r.Name == other.Name && r.Type == other.Type }

// excludes reports whether two records cannot coexist, because one is an alias (RFC 1034 section
// 3.6.2).
func (r Record) excludes(other Record) bool {
	return r.Name == other.Name && (r.Type == "CNAME" || other.Type == "CNAME")
}

func (r Record) String() string { return r.Type + " " + r.Name }

// Names returns the distinct names of records.
func Names(records []Record) []string {
	names := make([]string, len(records))
	for i, r := range records {
		names[i] = r.Name
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Within reports whether name is zone or below it.
func Within(name, zone string) bool { return name == zone || strings.HasSuffix(name, "."+zone) }

// chunks splits a text into the strings of a TXT record (RFC 1035 section 3.3).
func chunks(text string) []string {
	var parts []string
	for part := range slices.Chunk([]byte(text), 255) {
		parts = append(parts, string(part))
	}
	return parts
}

// zoneText formats a text as the data of a TXT record in a zone file.
func zoneText(text string) string { return `"` + strings.Join(chunks(text), `" "`) + `"` }
