package recovery

import "fmt"

// This file has advice whose steps could lose data. It must be safe even if an operator follows it on every member.

// ExplainOtherGroup says what to do about the server at addr, which is in the group theirs instead of ours. Both sides
// show this advice, so it must not tell either to give up its data. It has no commas, because INFO would replace them.
func ExplainOtherGroup(addr, theirs, ours string) string {
	if Origin(theirs) == Origin(ours) {
		return fmt.Sprintf("%s and this member were changed differently by sigrun quorum move or reset. Make the "+
			"same changes on every member until sigrun quorum check shows the same group on all of them.", addr)
	}
	return fmt.Sprintf("The directory of %s belongs to another group (%.8s) than this member's (%.8s). Choose ONE "+
		"group to keep and wait until it has a leader. Stop each server of the other group and save its data with "+
		"sigrun quorum export. Then restart that server without its quorum directory.", addr, theirs, ours)
}

// AfterLossOfMajority says how to go on when most members are empty. It has no commas, because INFO would replace them.
const AfterLossOfMajority = "If most members have lost their data then first look for newer data in backups and in " +
	"quorum/damaged (see sigrun quorum export). If there is none then run QUORUM RECOVER ACCEPT-DATA-LOSS on a " +
	"member that still has data. To restore a file instead: stop all members and move their quorum directories out " +
	"of dir. Install the file as the RDB file of the first server in quorum-members and start all members."

// RescueFile is the name of the RDB file in dir to which a member without a folder saves its data.
const RescueFile = "rescued.rdb"

// Rescue is a member's progress in saving its data after its quorum directory was removed.
type Rescue struct {
	Needed  bool // the member's data are hidden even from SAVE
	Saved   bool
	Failure error  // the error of the last attempt
	Offset  uint64 // the data are complete up to this feed offset
}

// The advice for a removed folder has no commas, because INFO would replace them.
const (
	folderIsRemoved = "This member's quorum directory has been removed or replaced. Do not stop any member yet. "
	howToCopy       = "Run SAVE on the leader and copy the file out of dir. (Without a leader: run SAVE on all " +
		"members. Among those that reply OK choose the one with the highest master_repl_offset. If a member replies " +
		"LOADING then read its quorum_problem first.) "
	rescueIsUnderWay = "This member may have the last copy of the data and is saving it now. Wait until this " +
		"message changes."
	rescueHasFailed = "This member may have the last copy of the data and keeps trying to save it to " +
		RescueFile + " in dir. Fix this error: %v"
	rescueIsDone = "This member has saved its data to " + RescueFile + " in dir. The file is complete up to offset " +
		"%d. Copy it unless another member has a higher offset. (Check master_repl_offset on members where SAVE " +
		"succeeds and quorum_problem on the others.) "
	howToRestore = "If most members have lost their quorum directories: stop all members and rename the remaining " +
		"quorum directories. Install the copy as the RDB file of the FIRST server in quorum-members and start all " +
		"members. Otherwise restart this member without a quorum directory."
)

// ExplainRemovedFolder says how to keep the data of a member whose folder is gone.
func ExplainRemovedFolder(r Rescue) string {
	switch {
	case !r.Needed:
		return folderIsRemoved + howToCopy + howToRestore
	case r.Saved:
		return folderIsRemoved + fmt.Sprintf(rescueIsDone, r.Offset) + howToRestore
	case r.Failure != nil:
		return folderIsRemoved + fmt.Sprintf(rescueHasFailed, r.Failure)
	}
	return folderIsRemoved + rescueIsUnderWay
}
