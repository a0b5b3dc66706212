package types

import "trivet/internal/pgsql/textsearch"

// OIDs of the types of text search, which are among [Additional]. Their values are stored as the
// text that PostgreSQL prints.
const (
	TSVector  OID = 3614
	TSQuery   OID = 3615
	RegConfig OID = 3734
)

// normalSearch returns the stored form of a value of text search, or aborts.
func (t Type) normalSearch(text string) string {
	switch t.OID {
	case TSVector:
		return textsearch.ParseVector(text).String()
	case TSQuery:
		return textsearch.ParseQuery(text).String()
	}
	return textsearch.Named(text).Name
}
