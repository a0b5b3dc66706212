package pgwire

import (
	"trivet/internal/pgsql/textsearch"
	"trivet/pgsql"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage"
)

// appendSearch appends the binary form of a tsvector or a tsquery.
func appendSearch(into []byte, text string, t types.Type) (_ []byte, err error) {
	defer pgsql.Recover(&err)
	if t.Is(types.TSVector) {
		return textsearch.ParseVector(text).Append(into), nil
	}
	return textsearch.ParseQuery(text).Append(into), nil
}

// decodeSearch is the reverse of appendSearch.
func decodeSearch(data []byte, t types.Type) (_ storage.SQLValue, err error) {
	defer pgsql.Recover(&err)
	if t.Is(types.TSVector) {
		return textsearch.DecodeVector(data).String(), nil
	}
	return textsearch.DecodeQuery(data).String(), nil
}

// searchConfigs returns the rows of pg_ts_config.
func (s *session) searchConfigs() (rows []catalog.Row, err error) {
	if !s.databaseIsPostgreSQL() {
		return nil, nil
	}

	const pgCatalog, defaultParser = 11, 3722
	for _, name := range textsearch.Names() {
		rows = append(rows, catalog.Row{"oid": catalog.OID("configuration", name), "cfgname": name,
			"cfgnamespace": pgCatalog, "cfgowner": catalog.OwnerOID, "cfgparser": defaultParser})
	}
	return rows, nil
}
