package textsearch

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"
)

// This file has the binary forms of PostgreSQL's protocol.

var wire = binary.BigEndian

// The kinds of a query's nodes.
const (
	binaryOperand  = 1
	binaryOperator = 2
)

// Append appends the binary form.
func (v Vector) Append(to []byte) []byte {
	to = wire.AppendUint32(to, uint32(len(v)))
	for _, e := range v {
		to = wire.AppendUint16(append(append(to, e.Lexeme...), 0), uint16(len(e.Positions)))
		for _, p := range e.Positions {
			to = wire.AppendUint16(to, uint16(p))
		}
	}
	return to
}

// Append appends the binary form.
func (q *Query) Append(to []byte) []byte {
	return q.appendNodes(wire.AppendUint32(to, uint32(q.Nodes())))
}

func (q *Query) appendNodes(to []byte) []byte {
	switch {
	case q == nil:
		return to
	case q.op == operand:
		to = append(to, binaryOperand, q.weights, 0)
		if q.prefix {
			to[len(to)-1] = 1
		}
		return append(append(to, q.lexeme...), 0)
	}
	to = append(to, binaryOperator, byte(q.op))
	if q.op == Phrase {
		to = wire.AppendUint16(to, uint16(q.distance))
	}
	return q.left.appendNodes(q.right.appendNodes(to))
}

// decoder holds the bytes that are still to be read.
type decoder []byte

func (decoder) require(valid bool) {
	if !valid {
		fail("22P03", "a tsvector or tsquery is malformed in the binary format")
	}
}

func (d *decoder) number(size int) (n int) {
	d.require(len(*d) >= size)
	for _, b := range (*d)[:size] {
		n = n<<8 | int(b)
	}
	*d = (*d)[size:]
	return n
}

func (d *decoder) lexeme() string {
	lexeme, rest, found := bytes.Cut(*d, []byte{0})
	d.require(found && len(lexeme) > 0 && len(lexeme) <= maxLexeme && utf8.Valid(lexeme))
	*d = rest
	return string(lexeme)
}

// DecodeVector reads the binary form of a vector.
func DecodeVector(data []byte) Vector {
	var b builder
	d := decoder(data)
	for range d.number(4) {
		lexeme := d.lexeme()
		b.add(lexeme)
		for range d.number(2) {
			p := Position(d.number(2))
			d.require(p.at() > 0)
			b.add(lexeme, p)
		}
	}
	d.require(len(d) == 0)
	return b.vector()
}

// DecodeQuery reads the binary form of a query.
func DecodeQuery(data []byte) (q *Query) {
	d := decoder(data)
	count := d.number(4)
	if count > 0 {
		q = d.query(0)
	}
	d.require(len(d) == 0 && q.Nodes() == count)
	return q
}

func (d *decoder) query(depth int) *Query {
	kind := d.number(1)
	if kind == binaryOperand {
		weights, prefix := d.number(1), d.number(1)
		d.require(weights < 1<<len(weightLetters))
		return &Query{weights: uint8(weights), prefix: prefix != 0, lexeme: d.lexeme()}
	}
	op, distance := Operator(d.number(1)), 0
	d.require(kind == binaryOperator && op >= Not && op <= Phrase && depth < maxNodes)
	if op == Phrase {
		distance = d.number(2)
	}
	right := d.query(depth + 1)
	if op == Not {
		return Combine(Not, nil, right, 0)
	}
	return Combine(op, d.query(depth+1), right, distance)
}
