package site

import (
	"context"
	"crypto/sha256"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// fileHeader precedes every file in the packs. Bodies are deduplicated by hash, so a file must be a
// valid message; this header makes the MIME scanner and the search index skip its content.
const fileHeader = "Content-Type: application/octet-stream\r\n\r\n"

// File is a file of a deployment.
type File struct {
	Body int64 // the id of its content
	Size int64
	Hash [sha256.Size]byte // equal for equal contents
}

// Files returns the files of a [Deployment.ID] by path.
func (s *Store) Files(ctx context.Context, deployment int64) (map[string]File, error) {
	files := map[string]File{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT f.path, m.id, m.size, m.hash FROM site_file f
			JOIN message m ON m.id = f.message_id WHERE f.deployment_id = ?`,
			func(st *sqlite.Stmt) bool {
				f := File{Body: st.ColumnInt64(1), Size: st.ColumnInt64(2) - int64(len(fileHeader))}
				st.ColumnBytes(3, f.Hash[:])
				files[st.ColumnText(0)] = f
				return true
			}, deployment)
	})
	return files, engine.ReadError("list the files of a deployment", err)
}

// Read returns up to n bytes of a file, starting at offset.
func (s *Store) Read(ctx context.Context, f File, offset, n int64) ([]byte, error) {
	body, err := s.engine.OpenBody(ctx, f.Body)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data := make([]byte, max(0, min(n, f.Size-offset)))
	_, err = body.ReadAt(data, offset+int64(len(fileHeader)))
	return data, err
}
