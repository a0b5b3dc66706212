package zoned

import "trivet/internal/base/tz"

// A database with such indexes has an empty view, its stamp, whose name ends in the release of the rules that
// they were built with. As a part of the file, the stamp is in every copy and backup. A node uses these indexes
// only if it finds the stamp of its own rules.

// StampPrefix begins the name of each stamp.
const StampPrefix = "trivet_zone_rules_"

// IsStamp is the condition that a row of sqlite_schema is a stamp.
const IsStamp = "name GLOB '" + StampPrefix + "*'"

// Stamp returns the name of the stamp for this node's rules.
func Stamp() string { return StampPrefix + tz.InUse().Release }

// IndexQuery returns the indexes that compute something: their names, and a text for [MayUse]. That text includes
// the virtual columns and the functions that an index may read.
const IndexQuery = `SELECT i.name, ifnull(i.sql, '')
		|| ifnull((SELECT (SELECT t.sql FROM sqlite_schema t WHERE t.name = i.tbl_name)
			FROM pragma_table_xinfo(i.tbl_name) WHERE hidden = 2), '')
		|| iif(instr(i.sql, 'pg_call_'), ifnull((SELECT group_concat(sql, ' ') FROM sqlite_schema WHERE name GLOB 'trivet_routine:*'), ''), '')
	FROM sqlite_schema i WHERE i.type = 'index' AND (i.sql LIKE '%WHERE%'
		OR EXISTS (SELECT 1 FROM pragma_index_info(i.name) WHERE cid = -2)
		OR EXISTS (SELECT 1 FROM pragma_table_xinfo(i.tbl_name) WHERE hidden = 2))`
