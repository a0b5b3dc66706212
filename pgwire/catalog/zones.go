package catalog

import (
	"time"

	"trivet/pgsql/types"
)

// TimeZones returns the present rows of pg_timezone_names.
func TimeZones() (rows []Row, err error) {
	now := time.Now()
	for _, name := range types.ZoneNames() {
		zone, err := types.Zone(name)
		if err != nil {
			return nil, err
		}
		abbreviation, offset := now.In(zone).Zone()
		rows = append(rows, Row{"name": name, "abbrev": abbreviation, "is_dst": now.In(zone).IsDST(),
			"utc_offset": types.Span{Micros: int64(offset) * 1e6}.String()})
	}
	return rows, nil
}
