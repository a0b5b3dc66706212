package sql

import (
	"context"
	"fmt"

	dbpages "trivet/internal/storage/pages"
	"trivet/storage/database"
	"trivet/storage/engine"
)

// partsPerCheck is the number of parts between two checks of the nodes' disks.
const partsPerCheck = 64

// SetSQLDisks sets the bytes that SQL leaves free on each node, and the function that
// returns the free bytes of the reachable nodes by name.
func (s *Store) SetSQLDisks(reserve int64, free func(context.Context) map[string]int64) {
	s.executor.Disk.SetReserve(reserve)
	s.executor.Disk.Nodes = func() map[string]int64 { return free(context.Background()) }
	s.executor.Disk.Reusable = s.reusableBytes
	s.freeBytes = free
}

// reusableBytes returns the size of the free pages in mail.db, or 0 if that is unknown.
func (s *Store) reusableBytes() int64 {
	bytes, err := engine.List(context.Background(), s.engine,
		"SELECT freelist_count * page_size FROM pragma_freelist_count, pragma_page_size", engine.FirstInteger)
	if err != nil {
		return 0
	}
	return bytes[0]
}

// checkDisks fails if any node lacks the space for the rest of the upload. Once that is committed, such
// a node could apply nothing more, not even mail. Smaller effects need only a majority, like all writes.
func (u *upload) checkDisks(ctx context.Context) error {
	s := u.host.store
	if s.freeBytes == nil || u.size <= database.DefaultEffectBytes {
		return nil
	}

	needed := u.neededBytes()
	for node, free := range s.freeBytes(ctx) {
		if free < needed {
			return &SQLError{State: database.StateFull,
				Message: fmt.Sprintf("node %s needs %d MiB more disk space for the transaction", node, (needed-free)>>20+1),
				Hint:    "free space on the disk of its data directory, or use smaller transactions"}
		}
	}
	return nil
}

// neededBytes returns the free space that a node must have now. Each further part goes into mail.db and
// the WAL, and finally all go into the file. An effect that frees pages may use the reserve.
func (u *upload) neededBytes() int64 {
	unsent := max(u.size-int64(u.next.N)*dbpages.PartBytes, 0)
	if u.frees {
		return unsent + partsPerCheck*dbpages.PartBytes
	}

	reserve, _ := u.host.store.executor.Disk.Floor()
	return reserve + 2*unsent + u.size
}
