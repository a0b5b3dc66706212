package pgfunc

import "encoding/binary"

// partitionHashes choose the hash partition that PostgreSQL chooses, so that dumps load in both
// directions. partition_hash combines the hash of the earlier keys with that of one more.
var partitionHashes = []entry{
	define("partition_hash(int8, int8) int8; partition_hash(int8, text) int8; partition_hash(int8, bytea) int8",
		partitionHash).withNulls(),
	inline("partition_hash(int8, uuid) int8", "pg_partition_hash_int8_int8($1, unhex($2, '-'))"),
	define("partition_remainder(int8, int4) int4", func(a Args) any {
		if a.int(1) <= 0 {
			fail("22023", "the modulus of a hash partition must be greater than zero")
		}
		return int64(uint64(a.int64(0)) % uint64(a.int(1)))
	}),
}

// The constants of PostgreSQL's hash partitioning.
const (
	partitionSeed   = 0x7a5b22367996dcfd
	partitionAddend = 0x49a0f4dd15e5a8e3
)

func partitionHash(a Args) any {
	var key []byte
	switch v := a[1].(type) {
	case nil:
		return a[0]
	case int64: // integers of all sizes have the same hash
		key = binary.LittleEndian.AppendUint32(nil, uint32(v^v>>32^v>>63))
	default:
		key = a.bytes(1)
	}
	hash := uint64(a.int64(0))
	return int64(hash ^ (lookup3(key, partitionSeed) + partitionAddend + hash<<54 + hash>>7))
}
