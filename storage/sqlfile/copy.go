package sqlfile

import (
	"bytes"
	"context"
	"strings"

	"trivet/internal/base/csvfile"
	"trivet/pgsql/types"
	"trivet/storage"
)

// maxCopied limits the bytes of a part that is sent by COPY, which takes shorter rows than INSERT.
const maxCopied = 4 * partBytes

// copier returns the connection if COPY can stand for the queue's INSERTs. In a postgresql database it is faster,
// because it parses values beside the insertion.
func (in *Import) copier() (wirePeer, bool) {
	peer, _ := in.peer.(translatingPeer)
	wire, is := peer.Peer.(wirePeer)
	return wire, is && in.upsert == "" && in.bytes <= maxCopied
}

var copyEscapes = strings.NewReplacer(`\`, `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)

// copyIn sends the values of some INSERTs into a table by one COPY.
func (p wirePeer) copyIn(ctx context.Context, t sqliteTable, inserts []storage.SQLStatement) error {
	var text bytes.Buffer
	for _, st := range inserts {
		for i, v := range st.Args {
			switch v := v.(type) {
			case nil:
				text.WriteString(`\N`)
			case []byte:
				text.WriteString(`\` + csvfile.Hex(v))
			default:
				text.WriteString(copyEscapes.Replace(types.String(v)))
			}

			if (i+1)%len(t.columns) == 0 {
				text.WriteByte('\n')
			} else {
				text.WriteByte('\t')
			}
		}
	}

	_, err := p.conn.CopyFrom(ctx, &text, "COPY "+t.withColumns()+" FROM STDIN")
	return err
}
