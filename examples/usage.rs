//! The command line of an example: `--help`, and the refusal of what the example does not understand.

use std::process::exit;

/// Returns the arguments if `are_valid` accepts them. Otherwise, prints the comment at the top of `source`, and ends the program.
pub(crate) fn arguments(source: &str, are_valid: fn(&[&str]) -> bool) -> Vec<String> {
    let comment = source.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim);
    let help = comment.filter(|line| !line.starts_with("```")).collect::<Vec<_>>().join("\n");
    let given: Vec<_> = std::env::args_os().skip(1).collect();
    let words: Vec<_> = given.iter().filter_map(|word| word.to_str()).collect();
    if words.iter().any(|word| ["--help", "-h"].contains(word)) {
        println!("{help}");
        exit(0);
    }
    let has_option = words.iter().any(|word| word.starts_with('-') && *word != "-");
    if has_option || words.len() < given.len() || !are_valid(&words) {
        eprintln!("An argument is missing or unknown.\n\n{help}");
        exit(2);
    }
    words.into_iter().map(str::to_owned).collect()
}
