package migrate

import (
	"errors"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// quotaResource matches a resource of a QUOTA response, with its usage and limit (RFC 9208).
var quotaResource = lazyregexp.New(`[( ](STORAGE|MESSAGE) (\d{1,18}) (\d{1,18})`)

// compareWithQuota adds a note if the messages of a dry run do not fit into the account.
func (im *importing) compareWithQuota() error {
	lines, err := im.session.do("GETQUOTAROOT INBOX")
	if _, refused := errors.AsType[*Refused](err); refused {
		im.notes.add("the quota was not checked: %v", err)
		return nil
	}

	for _, resource := range quotaResource.FindAllStringSubmatch(strings.Join(lines, " "), -1) {
		used, _ := strconv.ParseInt(resource[2], 10, 64) // the pattern has checked both
		limit, _ := strconv.ParseInt(resource[3], 10, 64)

		needed, unit := int64(im.result.Messages), "messages"
		if resource[1] == "STORAGE" {
			needed, unit = (im.result.Octets+1023)/1024, "KiB"
		}
		if free := max(0, limit-used); needed > free {
			im.notes.add("the import needs %d %s, but the quota leaves %d: raise it, or exclude folders; "+
				"a message counts once for each of its folders or labels", needed, unit, free)
		}
	}
	return err
}
