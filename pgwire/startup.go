package pgwire

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
)

// receiveStartup reads exactly one untyped startup message. If the client requests a protocol later
// than 3.2, or protocol options, it sends NegotiateProtocolVersion.
func (s *session) receiveStartup() (pgproto3.FrontendMessage, error) {
	head := make([]byte, 8)
	if _, err := io.ReadFull(s.conn, head); err != nil {
		return nil, err
	}

	const requests = 1234 // the major version of SSLRequest and its like
	asked := wire.Uint32(head[4:])
	switch major := asked >> 16; {
	case major == 3 && asked >= pgproto3.ProtocolVersion32:
		wire.PutUint32(head[4:], pgproto3.ProtocolVersion32)
	case major == 3:
		wire.PutUint32(head[4:], pgproto3.ProtocolVersion30)
	case major != requests:
		s.fatal("0A000", fmt.Sprintf("unsupported frontend protocol %d.%d: use 3.0 or 3.2",
			major, asked&0xffff))
		return nil, errSessionEnded
	}

	packet := io.MultiReader(bytes.NewReader(head), io.LimitReader(s.conn, readInt(head[:4])-8))
	message, err := pgproto3.NewBackend(packet, io.Discard).ReceiveStartupMessage()
	if startup, ok := message.(*pgproto3.StartupMessage); ok {
		options := slices.DeleteFunc(slices.Sorted(maps.Keys(startup.Parameters)),
			func(name string) bool {
				return !strings.HasPrefix(name, "_pq_.")
			})
		if startup.ProtocolVersion != asked || len(options) > 0 {
			// The whole version, as PostgreSQL sends it and libpq reads it.
			s.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: startup.ProtocolVersion,
				UnrecognizedOptions: options})
		}
	}
	return message, err
}
