package fsm_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// ruleStories returns sequences that reach each rule about boots, disks and versions. Each limit of time has a case on both sides.
// storyActor defines the words.
func ruleStories() []string {
	const (
		diskless = " 1m address 1s script 1s begin 1s write 1s success "
		install  = " 1m address 1s script 1s begin 1s write 1s installed "
		local    = " address 1s local "
		build    = " 1h pack hold "
		builds   = build + build + build + build
	)
	return []string{
		// Local boots: further network entries, and answers of iPXE.
		"localboot" + local + "9m59s" + local + "10m" + local + "1.26s address 59s up 1s up 1h down" + local,
		"localboot" + local + "4.9s up 29.9s" + local + "5s up 1s" + local + "1s up 30s" + local + "-1s up",
		"localboot" + local + "1s address 1s script 1s begin 1s" + local + "1s restart 1s" + local + "netboot 1s address 2m up",
		"local 1m local 1s local 1h address 10m address 1s address -1s local -1s address",
		"localboot" + strings.Repeat(local+"1s", 12),
		// Restarts, with records that arrive in time and late.
		"restart 1s address 1s off 1s script" + diskless + "1s up 1s off" + diskless + "1s up 1s restart" + diskless,
		diskless + "1s up 1m address restart 1s script -2s restart 3s begin 1s success 1s up -10s restart",
		diskless + "1s up 2h kexec kexec 1s begin 1s success 2h begin 1s kexec 1s success kexec 2h address kexec",
		// Reports from before the node was switched off.
		diskless + "1s off -1s up 1m address 1s off -1s script 2s begin 1m off -59s write -1s success 2m off -1s restart",
		// Shutdowns.
		diskless + "1s up 1m shutdown 14m down 1s up 1m down 1s up 1s shutdown 1s restart 1s down",
		// Long boots and long histories.
		"address 1s script begin write download success 1s up 1s down" + strings.Repeat(" 1s custom", 15) + " success 1s up 1s down 1s up",
		diskless + "localboot" + strings.Repeat(" 1h"+local+"1m up", 11) + builds + "off drop:4 netboot drop:4",
		diskless + build + "address script 1s up begin overtaken write 1m address script off 1s up",
		// Reports about disks.
		"disk" + install + "1m" + local + "1s address 1m up begin old-write begin old-installed begin fail write address installed begin success",
		"layout erase begin write scratch cancel begin write scratch disk" + install + "card 1m" + local + "1s address 1m up",
		// Orders.
		"disk cancel wipe erase cancel wipe" + install + "cancel reinstall begin reinstall installed cancel reinstall" + install + install,
		"disk wipe layout erase tmpfs disk wipe card wipe no-card wipe claim erase move undo restore" + install + "restore",
		"disk" + install + "reinstall 1m" + local + "1s address 1m up claim" + install,
		// Lost results and found installations.
		"disk erase-one begin write postscript fail postscript address begin postscript address begin found card adopt begin found",
		"disk erase-others" + install + "erase-others card erase-others layout erase-others undo",
		"disk restore delete undo begin found reinstall begin write postscript tmpfs layout adopt begin scratch reinstall begin postscript scratch",
		"disk begin fail tmpfs disk begin write tmpfs layout postscript address",
		"tmpfs scratch-disks wipe no-disks scratch-disks no-root erase begin scratch partscript begin write success undo",
		// Other machines.
		"disk wipe begin write card first-installed up undo off no-card claim" + install + "give-card delete undo",
		// Undo.
		"disk erase undo undo cancel undo" + install + "undo undo wipe card undo:1 undo undo:2",
		"disk erase" + install + "delete reinstall up undo" + install + "wipe delete undo delete add undo:1 undo give-card undo:3",
		// Versions: order, copies, pins and running nodes.
		builds + "-2h pack hold pack hold 5h repack:2 lose undo drop:2 drop drop hold lose",
		"1h pack 1h pack" + builds + "1h pack 1h pack 1h pack one-copy",
		"pin" + build + "pin-group" + builds + "drop:5 drop:4 unpin drop:5" + build + "withdraw" + build + "withdraw undo",
		diskless + builds + "drop:4 address drop:4",
		diskless + builds + "off drop:4",
		"restart" + build + "drop:1",
		"disk" + install + builds + "address drop:4 off drop:4 service drop:4",
		"pack-spare spare pack-spare pack-spare:1 hold:1 delete-spare undo delete-spare lose:1 repack:1 undo:1",
		// Failed and good versions.
		diskless + "1s up" + build + "off" + builds + "drop:5 failed" + build + "failed-in-group" + builds + "proven" + builds,
		diskless + "1s up 9m59s down" + build + diskless + "1s up 10m down" + build + "localboot" + local + "1m up" + builds + "repack:5 drop",
		diskless + "1s up" + build + "unjudged" + build + "unjudged" + build + "proven unjudged upgrade" + builds,
		// Staged images, and the versions that were proven last.
		"proven" + build + diskless + "1s up" + build + "proven" + builds + "drop:6" + build + "proven" + builds,
		"stage" + build + "drop:1 canary-promotes canary-promotes" + builds + "drop:4 promote undo promote:5" + build + "promote failed" + builds,
		"stage" + build + "withdraw promote undo:1 promote-back unstage undo 1h pack promote hold promote repack:2 restore" + build,
		"proven" + build + "failed-in-group stage image-options" + build + "holds canary-promotes undo:2 undo" + builds,
		"1h pack stage hold spare stage-spare pack-spare:9 delete-spare undo",
		// Drafts, the histories of groups, and rollbacks.
		build + diskless + build + "drop:1 move canary-promotes canary-promotes promote undo promote:1" + builds + "drop:4 1h pack-promote promote hold" + builds,
		diskless + build + "promote roll-back roll-back:1 undo undo repack promote move undo:1" + build + "promote" + build + "roll-back-two:2 roll-back-two:9",
		diskless + build + "promote move group-fails group-fails move-back group-fails canary-promotes repack:1 canary-promotes:1 restore" + build,
		diskless + "move move-back" + build + "promote delete-other image-options roll-back undo:2 undo:2 spare other-image pack-spare:9 undo:1",
		"spare pack-spare:9 undo:1 undo" + diskless + build + "roll-back 1h pack-promote:1 lose:1 promote",
		// The conversion to the histories of groups.
		diskless + "1s up" + build + "withdraw" + build + "failed image-options upgrade undo undo:3 drop" + build + "promote roll-back",
		diskless + "1s up stage move" + build + "canary-promotes" + build + "spare pack-spare:9 delete-spare upgrade undo undo:5 roll-back:1",
		// Settings that nodes have received, with records in any order.
		"sent-script 1s sent-plan sent-sync" + diskless + "sent-sync 1s sent-script 1s other-plan" + diskless + "sent-plan -2s other-script sent-plan",
		"sent-plan" + diskless + diskless + "sent-sync restore 1s up address script sent-script begin delete sent-plan",
		// the addresses that machines have
		"1s up readdress release delete third",
		"1s up delete third add undo add",
		"sent-plan" + diskless + "1s up readdress head-takes move-head third take 1s seen take undo 1s off delete third",
		"disk sent-plan begin write finished readdress off third adopt sent-plan begin found undo:3 reinstall sent-plan begin write finished delete add undo:1 release take widen",
		diskless + "1s up upgrade card first-plan readdress address sent-plan move-head remove-head third give-card moved-init moved-join moved-adopt",
		diskless + "readdress firmware undo disk" + install + "readdress firmware",
		// Earlier machines that have never booted, or are unplugged.
		"card" + diskless + "third-card unplugged undo pool second-node exchange restore no-card",
		"pool lease-2 card third-card unplugged" + diskless + "off card undo card",
	}
}

// storyLogs returns the logs of the stories in every format, because a release also contains the rules of the earlier formats.
// The newest format gets mixtures of the stories, too.
func storyLogs(t *testing.T) (logs [][][]byte) {
	for _, format := range storedFormats() {
		for _, story := range ruleStories() {
			logs = append(logs, logOfStory(t, format, story))
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		logs = append(logs, logOfStory(t, inventory.FormatVersion, mixture(random, ruleStories())))
	}
	return logs
}

// mixture returns a story of random pieces of the stories.
func mixture(random *rand.Rand, stories []string) string {
	words := strings.Fields(strings.Join(stories, " "))
	var pieces []string
	for range 15 {
		from := random.IntN(len(words) - 6)
		pieces = append(pieces, words[from:from+6]...)
	}
	return strings.Join(pieces, " ")
}
