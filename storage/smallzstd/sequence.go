package smallzstd

// appendSequences writes the sequences section (3.1.1.3.2). A decoder reads its bits backwards.
func appendSequences(block []byte, all []sequence) []byte {
	const predefinedModes, repeatOffsets = 0, 3
	switch n := len(all); {
	case n == 0:
		return append(block, 0)
	case n < 0x80:
		block = append(block, byte(n), predefinedModes)
	default:
		block = append(block, 0x80|byte(n>>8), byte(n), predefinedModes)
	}
	w := bitWriter{out: block}
	var literals, length, offset state
	for i := len(all) - 1; i >= 0; i-- {
		s := all[i]
		offset.step(&w, offsets, s.distance+repeatOffsets)
		length.step(&w, matchLengths, s.length)
		literals.step(&w, literalLengths, s.literals)
		w.flush()
		w.add(literals.extra, literals.extraBits)
		w.add(length.extra, length.extraBits)
		w.add(offset.extra, offset.extraBits)
		w.flush()
	}
	w.add(uint16(length.number), matchLengths.accuracy)
	w.add(uint16(offset.number), offsets.accuracy)
	w.add(uint16(literals.number), literalLengths.accuracy)
	return w.close()
}

// state is the decoder's FSE state for one field of a sequence, with the value's extra bits.
type state struct {
	begun     bool
	number    uint8
	extraBits uint8
	extra     uint16
}

// step moves to the preceding state, which decodes to value, and writes the bits of the transition.
func (s *state) step(w *bitWriter, t *table, value uint16) {
	code := &t.codes[t.codeOf[value]]
	before := code.leadingTo[s.number]
	if s.begun {
		w.add(uint16(s.number-t.states[before].base), t.states[before].bits)
	}
	*s = state{true, before, code.extraBits, value - code.base}
}

// bitWriter writes a bit stream. It holds at most 56 bits between flushes.
type bitWriter struct {
	out     []byte
	pending uint64
	count   uint8
}

func (w *bitWriter) add(value uint16, bits uint8) {
	w.pending |= uint64(value) << w.count
	w.count += bits
}

func (w *bitWriter) flush() {
	whole := w.count / 8
	w.out = le.AppendUint64(w.out, w.pending)[:len(w.out)+int(whole)]
	w.pending, w.count = w.pending>>(8*whole), w.count%8
}

// close writes the end marker and returns the stream.
func (w *bitWriter) close() []byte {
	w.add(1, 8)
	w.flush()
	return w.out
}
