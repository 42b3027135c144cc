// Package migrate tests the migration from release e94f7f4 with the programs of this release. The tests build the release,
// so they run only in the soak. Package inventory/e94f7f4 has quick tests with recorded samples.
package migrate
