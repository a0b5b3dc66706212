package pgfunc

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

var binaries = []entry{
	inline("||(bytea, bytea) bytea", "CAST($1 || $2 AS BLOB)"),
	inline("md5(text) text; md5(bytea) text", "pg_md5($1)"),
	inline("sha224(bytea) bytea", "pg_digest_bytea_text($1, 'sha224')"),
	inline("sha256(bytea) bytea", "pg_digest_bytea_text($1, 'sha256')"),
	inline("sha384(bytea) bytea", "pg_digest_bytea_text($1, 'sha384')"),
	inline("sha512(bytea) bytea", "pg_digest_bytea_text($1, 'sha512')"),
	define("digest(bytea, text) bytea; digest(text, text) bytea", func(a Args) any {
		return sum(a.hash(1)(), a.bytes(0))
	}),
	define("hmac(bytea, bytea, text) bytea; hmac(text, text, text) bytea", func(a Args) any {
		return sum(hmac.New(a.hash(2), a.bytes(1)), a.bytes(0))
	}),
	// SQLite's generator is a stream cipher with a key from the operating system.
	inline("gen_random_bytes(int4) bytea", "randomblob(pg_random_length_int4($1))"),
	define(":random_length(int4) int4", func(a Args) any {
		if a.int(0) < 1 || a.int(0) > 1024 {
			fail("39000", "gen_random_bytes takes a length from 1 to 1024")
		}
		return a[0]
	}),
	inline("gen_random_uuid uuid_generate_v4() uuid", "pg_uuid_bytea_int4(randomblob(16), 4)"),
	inline("uuid_generate_v1 uuid_generate_v1mc() uuid",
		"pg_time_uuid_timestamptz_bytea(pg_clock_timestamp(), randomblob(8))"),
	// After the milliseconds and the version come 12 bits of their fraction (RFC 9562, section 6.2).
	inline("uuidv7() uuid", "pg_uuid_bytea_int4(unhex(pg_overlay_text_text_int4_int4(printf('%015x', "+
		"pg_interval_length(pg_timestamp_diff(pg_clock_timestamp(), '1970-01-01')) * 512 / 125), '7', 13, 0) || "+
		"hex(randomblob(8))), 7)").late(),
	define(":uuid(bytea, int4) uuid", func(a Args) any { return uuid(a.bytes(0), a.int(1)) }),
	define(":time_uuid(timestamptz, bytea) uuid", timeUUID),
	define("uuid_generate_v3(uuid, text) uuid", func(a Args) any { return namedUUID(a, md5.New(), 3) }),
	define("uuid_generate_v5(uuid, text) uuid", func(a Args) any { return namedUUID(a, sha1.New(), 5) }),
	inline("uuid_nil() uuid", "'00000000-0000-0000-0000-000000000000'"),
	inline("uuid_ns_dns() uuid", "'6ba7b810-9dad-11d1-80b4-00c04fd430c8'"),
	inline("uuid_ns_url() uuid", "'6ba7b811-9dad-11d1-80b4-00c04fd430c8'"),
	inline("uuid_ns_oid() uuid", "'6ba7b812-9dad-11d1-80b4-00c04fd430c8'"),
	inline("uuid_ns_x500() uuid", "'6ba7b814-9dad-11d1-80b4-00c04fd430c8'"),
	define("encode(bytea, text) text", encode).
		needs(func(a Args) int { return built(4 * len(a.text(0))) }),
	define("decode(text, text) bytea", decode),
	define("convert_to(text, name) bytea", func(a Args) any {
		data, err := a.charset(1).NewEncoder().Bytes(a.bytes(0))
		if err != nil {
			fail("22P05", "a character has no equivalent in the encoding %s", a.text(1))
		}
		return append([]byte{}, data...)
	}),
	define("convert_from(bytea, name) text", func(a Args) any {
		text, _ := a.charset(1).NewDecoder().String(a.text(0)) // these decoders accept any byte
		return pgsql.Must(typeNamed("text").Parse(text))
	}).needs(func(a Args) int { return built(3 * len(a.text(0))) }),
	define("substr substring(bytea, int4, int4=2147483647) bytea", func(a Args) any {
		if a.int(2) < 0 {
			fail("22011", "negative substring length not allowed")
		}
		data := a.bytes(0)
		end := min(max(a.int(1)-1+a.int(2), 0), len(data))
		return data[min(max(a.int(1)-1, 0), end):end]
	}),
	inline("uuid_send(uuid) bytea", "unhex($1, '-')"),
	inline("int8send(int8) bytea", "pg_send_int8_int4($1, 8)"),
	inline("int4send(int4) bytea", "pg_send_int8_int4($1, 4)"),
	define(":send(int8, int4) bytea", func(a Args) any {
		return binary.BigEndian.AppendUint64(nil, uint64(a.int64(0)))[8-min(max(a.int(1), 0), 8):]
	}),
	define("overlay(bytea, bytea, int4) bytea; overlay(bytea, bytea, int4, int4) bytea", func(a Args) any {
		data, from, length := a.text(0), a.int(2)-1, len(a.text(1))
		if from < 0 {
			fail("22011", "negative substring length not allowed")
		} else if len(a) > 3 {
			length = a.int(3)
		}
		return []byte(data[:min(from, len(data))] + a.text(1) + data[min(max(from+length, 0), len(data)):])
	}),
	define("get_bit(bytea, int8) int4", func(a Args) any {
		return int(a.text(0)[a.index(8)/8] >> (a.int(1) % 8) & 1)
	}),
	define("set_bit(bytea, int8, int4) bytea", func(a Args) any {
		data, at := a.bytes(0), a.index(8)
		data[at/8] = data[at/8]&^(1<<(at%8)) | a.bit(2)<<(at%8)
		return data
	}),
	define("get_byte(bytea, int4) int4", func(a Args) any { return int(a.bytes(0)[a.index(1)]) }),
	define("set_byte(bytea, int4, int4) bytea", func(a Args) any {
		data := a.bytes(0)
		data[a.index(1)] = byte(a.int(2))
		return data
	}),
}

func (a Args) bytes(i int) []byte { return []byte(a.text(i)) }

// index returns the second argument as a position in the first, which has so many for each byte.
func (a Args) index(perByte int) int {
	if a.int(1) < 0 || a.int(1) >= perByte*len(a.text(0)) {
		fail("2202E", "index %d out of valid range, 0..%d", a.int(1), perByte*len(a.text(0))-1)
	}
	return a.int(1)
}

var hashes = map[string]func() hash.Hash{"md5": md5.New, "sha1": sha1.New,
	"sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New}

func (a Args) hash(i int) func() hash.Hash {
	h := hashes[strings.ToLower(a.text(i))]
	if h == nil {
		fail("22023", "no such hash algorithm: %.40q", a.text(i))
	}
	return h
}

func sum(h hash.Hash, data []byte) []byte {
	h.Write(data)
	return h.Sum(nil)
}

func (a Args) charset(i int) encoding.Encoding {
	switch strings.ReplaceAll(strings.ToUpper(a.text(i)), "-", "") {
	case "UTF8", "UNICODE", "SQL_ASCII":
	case "LATIN1", "ISO88591":
		return charmap.ISO8859_1
	case "WIN1252":
		return charmap.Windows1252
	default:
		fail("22023", "the encoding %.40q is not one of UTF8, LATIN1 and WIN1252", a.text(i))
	}
	return encoding.Nop
}

// uuid returns the UUID of a version that has these bits otherwise.
func uuid(bits []byte, version int) any {
	var u [16]byte
	copy(u[:], bits)
	u[6], u[8] = u[6]&0x0f|byte(version)<<4, u[8]&0x3f|0x80
	return pgsql.Must(types.Of(types.UUID).Parse(hex.EncodeToString(u[:])))
}

func namedUUID(a Args, h hash.Hash, version int) any {
	space, _ := hex.DecodeString(strings.ReplaceAll(a.text(0), "-", "")) // it is a stored UUID
	return uuid(sum(h, append(space, a.text(1)...)), version)
}

// timeUUID returns a UUID of version 1 with a random multicast address as its node (RFC 9562).
func timeUUID(a Args) any {
	const gregorian = 122192928000000000 // 1970 in units of 100 ns since 1582
	t := a.time(0).UnixMicro()*10 + gregorian
	bits := append([]byte{byte(t >> 24), byte(t >> 16), byte(t >> 8), byte(t), byte(t >> 40),
		byte(t >> 32), byte(t >> 56), byte(t >> 48)}, (a.text(1) + "\x00\x00\x00")...)
	bits[10] |= 1
	return uuid(bits, 1)
}

func encode(a Args) any {
	var b strings.Builder
	switch strings.ToLower(a.text(1)) {
	case "hex":
		return hex.EncodeToString(a.bytes(0))
	case "base64":
		for line := range slices.Chunk(a.bytes(0), 57) {
			b.WriteString(base64.StdEncoding.EncodeToString(line))
			if len(line) == 57 {
				b.WriteByte('\n')
			}
		}
	case "escape":
		for _, c := range a.bytes(0) {
			if c == 0 || c >= 0x80 {
				fmt.Fprintf(&b, `\%03o`, c)
			} else {
				b.WriteByte(c)
				if c == '\\' {
					b.WriteByte(c)
				}
			}
		}
	default:
		fail("22023", "the encoding is hex, base64 or escape")
	}
	return b.String()
}

func decode(a Args) any {
	read := hex.DecodeString
	switch strings.ToLower(a.text(1)) {
	case "hex":
	case "base64":
		read = base64.StdEncoding.DecodeString
	case "escape":
		return pgsql.Must(types.Of(types.Bytea).Parse(a.text(0)))
	default:
		fail("22023", "the encoding is hex, base64 or escape")
	}
	data, err := read(withoutSpace.Replace(a.text(0)))
	if err != nil {
		fail("22023", "invalid %s data", a.text(1))
	}
	return append([]byte{}, data...)
}

var withoutSpace = strings.NewReplacer(" ", "", "\n", "", "\r", "", "\t", "")
