// Package released has the sentences that a release has stored or sends without a code, so that Luna has to recognize them by their
// words. They can never change. Any other message can be reworded freely, because no decision depends on it.
package released
