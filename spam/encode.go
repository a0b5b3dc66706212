package spam

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// layout is the format version, stored as the first byte of a head. Increase it when the meaning of
// features or counters changes, which invalidates existing models.
const layout = 2

const headSize = 1 + 4 + 4 + 2*2*scoreBins

var errStored = errors.New("the spam training data is damaged or from another release")

// marshal serialises the head.
func (h *Head) marshal() []byte {
	b := append(make([]byte, 0, headSize), layout)
	b = binary.LittleEndian.AppendUint32(b, h.Ham)
	b = binary.LittleEndian.AppendUint32(b, h.Spam)
	for _, bins := range [...]*[scoreBins]uint16{&h.HamScores, &h.SpamScores} {
		for _, n := range bins {
			b = binary.LittleEndian.AppendUint16(b, n)
		}
	}
	return b
}

// unmarshal parses the output of marshal.
func (h *Head) unmarshal(b []byte) error {
	if len(b) != headSize || b[0] != layout {
		return errStored
	}

	h.Ham, h.Spam = binary.LittleEndian.Uint32(b[1:]), binary.LittleEndian.Uint32(b[5:])
	b = b[9:]
	for _, bins := range [...]*[scoreBins]uint16{&h.HamScores, &h.SpamScores} {
		for i := range bins {
			bins[i] = binary.LittleEndian.Uint16(b[2*i:])
		}
		b = b[2*scoreBins:]
	}
	return nil
}

// marshalHead serialises the head, followed by the weights. A model from before feature level 12 has none.
func (m *Model) marshalHead() []byte { return m.weights.appendTo(m.marshal()) }

// unmarshalHead parses the output of marshalHead.
func (m *Model) unmarshalHead(b []byte) (err error) {
	if err := m.unmarshal(b[:min(len(b), headSize)]); err != nil {
		return err
	}
	m.weights, err = readWeights(b[headSize:])
	return err
}

// marshalSlots serialises the slots, each as a weight (int16, little endian) and two counters.
func (m *Model) marshalSlots() []byte {
	b := make([]byte, slotSize*len(m.slots))
	for i, s := range m.slots {
		at := b[slotSize*i : slotSize*i+slotSize]
		binary.LittleEndian.PutUint16(at, uint16(s.weight))
		at[2], at[3] = s.ham, s.spam
	}
	return b
}

// readModel parses a serialised model. An empty head yields an untrained model.
func readModel(head, kept []byte) (*Model, error) {
	m := &Model{}
	if len(head) == 0 {
		return m, nil
	}
	if err := m.unmarshalHead(head); err != nil {
		return m, err
	}
	if len(kept) != slots*slotSize {
		return m, errStored
	}

	m.slots = make([]slot, slots)
	for i := range m.slots {
		at := kept[slotSize*i : slotSize*i+slotSize]
		m.slots[i] = slot{int16(binary.LittleEndian.Uint16(at)), at[2], at[3]}
	}

	m.settle()
	return m, nil
}

// Marshal serialises the features: the layout byte, then the sorted values as varint deltas.
func (f Features) Marshal() []byte {
	sorted := slices.Clone(f)
	slices.Sort(sorted)

	b := append(make([]byte, 0, len(f)*3/2+1), layout)
	last := uint32(0)
	for _, s := range slices.Compact(sorted) {
		b = binary.AppendUvarint(b, uint64(s-last))
		last = s
	}
	return b
}

// readFeatures parses the output of [Features.Marshal].
func readFeatures(b []byte) (Features, error) {
	if len(b) == 0 || b[0] != layout {
		return nil, errStored
	}

	var f Features
	at := uint64(0)
	for b = b[1:]; len(b) > 0; {
		gap, n := binary.Uvarint(b)
		if n <= 0 || gap > math.MaxUint32-at || len(f) == MaxFeatures {
			return nil, errStored
		}

		at += gap
		repeated := gap == 0 && len(f) > 0
		noSlot := at >= grams && at < firstWays<<tagBits // neither a 4-gram nor a token
		if repeated || noSlot {
			return nil, errStored
		}

		b = b[n:]
		f = append(f, uint32(at))
	}
	return f, nil
}
