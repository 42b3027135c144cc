// Package e94f7f4 converts the backups and exports of release e94f7f4 to the forms of release 033978d. Every later release
// accepts these forms. So no other code knows the old forms, and no old form enters the Raft log.
//
// Input that is valid in 033978d is never changed. docs/upgrade.md describes the migration.
package e94f7f4
