package sendmail

import (
	"context"
	"time"
)

// cronPatience is how long cron's mail waits for the node. Cron never sends a message again, nobody waits
// for it, and its jobs at boot run before the node is ready.
const cronPatience = 15 * time.Minute

// SendPatiently is like [Send], but goes on trying for cronPatience if cron calls. Cron and anacron give
// their names with -F.
func SendPatiently(ctx context.Context, dir string, e Envelope, content []byte) Result {
	if e.Name != "CronDaemon" && e.Name != "Anacron" {
		return Send(ctx, dir, e, content)
	}

	ctx, cancel := context.WithTimeout(ctx, cronPatience)
	defer cancel()

	for {
		if result := Send(ctx, dir, e, content); !result.Busy || ctx.Err() != nil {
			return result
		}
	}
}
