package node

import (
	"context"
	"io"
)

// reportFolder is the folder for collected reports.
const reportFolder = "Reports"

// collectReport implements [smtp.Config.CollectReport].
func (n *Node) collectReport(ctx context.Context, text io.Reader) (folder string) {
	if !n.reports.Collect(ctx, text) {
		return ""
	}
	return reportFolder
}
