package engine

// Topics of the engine's own commands.
const (
	SettingsChanged Topic = "settings"
	LevelChanged    Topic = "level"
)

// core returns the engine's own part: requests, bodies, settings and the feature level. It is
// declared like any other part, so that the machine has no special cases.
func (e *Engine) core() Part {
	return Part{Schema: schema, Tables: tables, Commands: commands, Sites: sites,
		Triggers: []Trigger{On(leapAlone)}, Run: e.checkpointer}
}

// sites are the failpoints before and after each step that writes.
var sites = []string{
	"storage.pack.commit.before", "storage.pack.commit.after",
	"storage.database.apply", "storage.database.commit.before", "storage.database.commit.after",
	"storage.mail.commit.before", "storage.mail.commit.after",
	"storage.persist.before", "storage.persist.after",
	"storage.checkpoint.before", "storage.checkpoint.after",
	"storage.seal.before", "storage.seal.after",
	"storage.database.read",
	"storage.fsync.before", "storage.fsync.after",
}

// commands are the engine's own kinds of command.
var commands Commands

var kindPutPart = Declare(&commands, 32, applyPutPart).Since(1)
var _ = Declare(&commands, 48, applyForget).Since(1).Freeing()
var kindCollect = Declare(&commands, 49, applyCollect).Since(1).Freeing()
var kindRollPack = Declare(&commands, 50, applyRollPack).Since(1).Freeing()
var kindSetSetting = Declare(&commands, 64, applySetSetting).Since(1).Changing(SettingsChanged)
var kindAudit = Declare(&commands, 67, applyAudit).Since(1).followedBy((*Machine).startAudit)
var kindRaiseLevel = Declare(&commands, 68, applyRaiseLevel).Since(1).Changing(LevelChanged).Freeing()
var kindForgetOld = Declare(&commands, 69, applyForgetOld).Since(2).Freeing()
var kindStandAlone = Declare(&commands, 224, applyStandAlone).Since(4, 5)
var kindLeap = Declare(&commands, 1200, applyLeap).Since(LeapLevel).Changing(SettingsChanged).Freeing()
