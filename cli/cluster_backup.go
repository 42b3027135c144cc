package cli

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
)

// restoreTime is the timeout for a backup, a restore and a recovery. During a restore or a
// recovery the head restarts and writes its complete state.
const restoreTime = 15 * time.Minute

func clusterBackup(a *app) *cobra.Command {
	var passphraseFile string
	c := &cobra.Command{
		Use:         "backup FILE",
		Annotations: arguments(takesFile),
		Short:       "Back up the cluster to a file, without the images",
		Long: `Write a consistent backup of the cluster to a file: the inventory, the log, and the
secret keys of the cluster. The images are not included.

Anyone with the file can act as a head. Therefore the file has mode 0600 and can be
encrypted: --passphrase-file names a file with the passphrase in the first line
(- reads stdin). If FILE is -, the backup is written to stdout. Only root on a head
can make a backup. luna cluster restore restores the backup.`,
		Example: `  luna cluster backup /root/luna.backup
  luna cluster backup --passphrase-file /root/secret - | ssh elsewhere 'cat >luna.backup'`,
		Args: oneArgument("FILE"),
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			if isVerb(s.name) {
				return usagef("'%s' looks like an action, so no backup was written: name a file, such as ./%[1]s", s.name)
			}
			secret, err := readPassphrase(s, passphraseFile)
			if err != nil {
				return err
			}
			if len(secret.raw) > maxPassphrase {
				return input.BadFile("the passphrase in the first line of %s is too long: at most %d bytes are possible", passphraseFile, maxPassphrase)
			}
			if err := secret.checkEncoding(); err != nil {
				return err
			}
			if secret.isCut {
				s.warn("only the first line of %s is the passphrase, and protects the backup: check that this line is secret", passphraseFile)
			}
			if oddity := secret.oddity(); oddity != "" {
				s.warn("the passphrase in %s has %s. A restore needs exactly the same passphrase: keep a copy of the file", passphraseFile, oddity)
			}
			backup, err := s.within(restoreTime).Backup(ctx)
			if err == nil && secret.text != "" {
				backup, err = encrypt(backup, secret.text)
			}
			if err != nil {
				return err
			}
			if s.name == "-" {
				_, err = s.stdout().Write(backup)
				return err
			}
			if st, err := os.Stat(s.name); err == nil && !st.Mode().IsRegular() {
				return refusef("cluster", "general", "%s exists and is not a file: name a file, or - for stdout", s.name)
			}
			if err := atomicfile.Replace(s.name, backup, 0o600); err != nil {
				return fmt.Errorf("write the backup: %w", err)
			}
			s.note("wrote %d bytes to %s", len(backup), s.name)
			return nil
		})),
	}
	c.Flags().StringVar(&passphraseFile, "passphrase-file", "", "file with the passphrase in the first line; - reads stdin")
	return c
}

func clusterRestore(a *app) *cobra.Command {
	var passphraseFile string
	c := &cobra.Command{
		Use:         "restore FILE",
		Annotations: arguments(takesFile),
		Short:       "Restore a cluster from a backup on this new head",
		Long: `Restore a cluster from a backup on this new head. The head becomes the only member of
the cluster. Further heads join with luna head invite and luna join.

The cluster has the certificate authority and the secret keys of the backup. The
credentials of users are revoked, because some of them may have been revoked after the
backup: issue new credentials. A backup contains no images: build the osimages again,
unless this head still has the images. Pending reinstall requests are cancelled.

Stop all heads of the old cluster before the restore. If an old head still runs, the
old head stops its services when it detects the restored cluster.`,
		Example: "  luna cluster restore /root/luna.backup",
		Args:    oneArgument("FILE"),
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			backup, err := readBackup(s, s.name, passphraseFile)
			if err != nil {
				return err
			}
			s.awaitAgent()
			r, err := s.within(restoreTime).Restore(ctx, backup)
			if err != nil {
				return err
			}
			s.note("head '%s' is now the only one of cluster %s, as it was at %s: %s", r.Head, r.UUID, view.LocalTime(r.Taken), plural.Count(r.Nodes, "node", "nodes"))
			if r.Nodes > 0 {
				s.note("Luna does not know which versions and settings the nodes run, until each node boots again")
			}
			if len(r.Missing) > 0 {
				s.note("nodes can boot %s once it is built here: luna osimage build", strings.Join(r.Missing, ", "))
			}
			if len(r.Revoked) > 0 {
				s.note("the credentials of the backup are not accepted any more (%s): luna credential add makes new ones", strings.Join(r.Revoked, ", "))
			}
			for _, text := range r.Warnings {
				s.warn("%s", text)
			}
			s.keepCredential(r.UUID, r.Credential)
			return nil
		})),
	}
	c.Flags().StringVar(&passphraseFile, "passphrase-file", "", "file with the passphrase in the first line; - reads stdin")
	return c
}

func clusterRecover(a *app) *cobra.Command {
	var sure bool
	c := &cobra.Command{
		Use:   "recover --others-are-lost",
		Short: "Continue with this head alone after the permanent loss of the other heads",
		Long: `Continue with this head alone after the permanent loss of the other heads. Use this
command only as the last resort, if the remaining heads have no quorum.

  - This head keeps its data. Changes that this head has not received are lost.
    Choose the head with the highest applied_index in luna head show.
  - Pending reinstall requests are cancelled. --dry-run names their nodes.
  - The lost heads are removed from the cluster. Switch them off, and
    wipe their data before you use them again. If a lost head starts again, it
    answers nodes until it detects this head. Then it stops its services.

After the recovery, this head is the only member, and new heads can join. Only root on
the head can run the command.`,
		Example: "  luna cluster recover --others-are-lost",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			self, err := s.Self(ctx)
			if err != nil {
				return err
			}
			s.Stale = nil                          // the command is meant for a head without a quorum
			warnings, _ := s.RecoveryWarnings(ctx) // the last resort must not depend on this request
			if s.DryRun {
				for _, text := range warnings {
					s.note("after a recovery, %s", text)
				}
				s.note("head '%s' would go on alone, with the %d changes that it has applied", self.Name, self.AppliedIndex)
				return nil
			}
			if !sure {
				return refusef("head", self.Name, "recover lets head '%s' go on alone and removes all others: read luna cluster recover --help, and say --others-are-lost", self.Name)
			}
			if err := s.within(restoreTime).Recover(ctx); err != nil {
				return err
			}
			s.note("head '%s' goes on alone, with the %d changes that it had applied", self.Name, self.AppliedIndex)
			s.note("it leads; the other heads are removed: let new ones join (luna head invite)")
			for _, text := range warnings {
				s.warn("%s", text)
			}
			return nil
		}),
	}
	c.Flags().BoolVar(&sure, "others-are-lost", false, "confirm that the other heads are off, and stay off until they are wiped")
	return c
}

// workFactor is the default of age: deriving the key takes 256 MB of memory and about a
// second. Files with a higher work factor are refused.
const workFactor = 18

// newBackupWorkFactor is lower in tests.
var newBackupWorkFactor = workFactor

// ageHeader is the beginning of every file that age encrypted.
const ageHeader = "age-encryption.org/"

// readBackup reads a backup and decrypts the backup if necessary.
func readBackup(s *session, file, passphraseFile string) ([]byte, error) {
	if file == "-" && passphraseFile == "-" {
		return nil, usagef("the backup and its passphrase cannot both come from stdin")
	}
	in := s.cmd.InOrStdin()
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, fmt.Errorf("read the backup: %w", err)
		}
		defer f.Close()
		in = f
	}
	content := bufio.NewReader(in)
	start, err := content.Peek(len(ageHeader))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read the backup: %w", err)
	}
	if len(start) == 0 {
		return nil, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "there is nothing in the backup %s", file)
	}
	secret, err := readPassphrase(s, passphraseFile)
	encrypted := string(start) == ageHeader
	switch {
	case err != nil:
		return nil, err
	case !encrypted:
		return io.ReadAll(backup.Limit(content))
	case secret.text == "":
		return nil, refusef("cluster", "general", "the backup is encrypted: name the file of its passphrase with --passphrase-file")
	}
	if len(secret.raw) > maxPassphrase {
		s.warn("only the first %d bytes of the passphrase count, because earlier releases have encrypted backups without the rest", maxPassphrase)
	}
	identities, err := secret.identities()
	if err != nil {
		return nil, err
	}
	limited := &io.LimitedReader{R: content, N: 1 << 20} // for the header of age
	plain, err := age.Decrypt(limited, identities...)
	limited.N = math.MaxInt64
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		if err := secret.checkEncoding(); err != nil { // not earlier, because old releases have encrypted with such bytes
			return nil, err
		}
		return nil, inventory.Errorf(inventory.KindDenied, "cluster", "general", "the passphrase is not that of the backup")
	}
	var b []byte
	if err == nil {
		b, err = io.ReadAll(backup.Limit(plain))
	}
	if err != nil {
		return nil, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "the backup is damaged or not whole: %v", err)
	}
	return b, nil
}

func encrypt(backup []byte, secret string) ([]byte, error) {
	recipient, err := age.NewScryptRecipient(secret)
	if err != nil {
		return nil, err
	}
	recipient.SetWorkFactor(newBackupWorkFactor)
	var out bytes.Buffer
	w, err := age.Encrypt(&out, recipient)
	if err != nil {
		return nil, fmt.Errorf("encrypt the backup: %w", err)
	}
	_, err = w.Write(backup)
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("encrypt the backup: %w", err)
	}
	return out.Bytes(), nil
}
