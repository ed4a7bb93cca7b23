//! The checks that Prometheus makes before it accepts a rule: in the same order, and with the same messages.

use super::{Action, CompileError, Field, Rule};
use crate::label::{NameScheme, Quoted};

/// The default separator.
pub(super) const SEPARATOR: &str = ";";
/// The default regular expression.
pub(super) const REGEX: &str = "(.*)";
/// The default replacement.
pub(super) const REPLACEMENT: &str = "$1";

/// Checks the source labels. Prometheus does this while it reads a rule, before it compiles the regular expression. All names except
/// the empty one are valid, whatever the name scheme is. Source: Prometheus, `LabelName.UnmarshalYAML` in `common/model`.
pub(super) fn source_labels(index: usize, rule: &Rule) -> Result<(), CompileError> {
    if !rule.source_labels.iter().flatten().any(String::is_empty) {
        return Ok(());
    }
    Err(CompileError {
        rule: index,
        field: Field::SourceLabels,
        offset: None,
        message: format!("{} is not a valid label name", Quoted("")),
        remedy: "name the label, or leave it out",
    })
}

/// Returns the first error that Prometheus would report. Source: Prometheus, `Config.Validate` in `model/relabel`.
///
/// The source labels and the regular expression must have been checked before, as in Prometheus.
pub(super) fn validate(index: usize, rule: &Rule, scheme: NameScheme) -> Result<(), CompileError> {
    let checks = [modulus, target_label, names, replacement, equal_fields, name_fields];
    let failure = checks.iter().find_map(|check| check(rule, scheme).err());
    failure.map_or(Ok(()), |Failure { field, offset, message, remedy }| {
        Err(CompileError { rule: index, field, offset, message, remedy })
    })
}

struct Failure {
    field: Field,
    offset: Option<usize>,
    message: String,
    remedy: &'static str,
}

type Check = Result<(), Failure>;

fn fail(field: Field, message: String, remedy: &'static str) -> Check {
    Err(Failure { field, offset: None, message, remedy })
}

fn modulus(rule: &Rule, _: NameScheme) -> Check {
    if rule.action == Action::HashMod && rule.modulus == 0 {
        let message = "relabel configuration for hashmod requires non-zero modulus".to_owned();
        return fail(Field::Modulus, message, "set the modulus to the number of shards");
    }
    Ok(())
}

fn target_label(rule: &Rule, _: NameScheme) -> Check {
    if sets_or_compares_target(rule.action) && rule.target_label.is_empty() {
        let action = rule.action;
        let message =
            format!("relabel configuration for {action} action requires 'target_label' value");
        return fail(Field::TargetLabel, message, "name the label to set or to compare with");
    }
    Ok(())
}

/// Checks the name of the target label, and that actions which do not use a replacement have none.
fn names(rule: &Rule, scheme: NameScheme) -> Check {
    let target = rule.target_label.as_str();
    let is_template = rule.action == Action::Replace && target.contains('$');
    let bad = match rule.action {
        Action::Replace if is_template => bad_template(target, scheme),
        Action::Replace
        | Action::Lowercase
        | Action::Uppercase
        | Action::KeepEqual
        | Action::DropEqual => bad_name(target, scheme),
        _ => None,
    };
    refuse_name(rule.action, Field::TargetLabel, target, bad)?;
    if takes_no_replacement(rule.action) && replacement_of(rule) != REPLACEMENT {
        let message = format!("'replacement' can not be set for {} action", rule.action);
        return fail(Field::Replacement, message, "remove the replacement");
    }
    Ok(())
}

fn replacement(rule: &Rule, scheme: NameScheme) -> Check {
    let (target, template) = (rule.target_label.as_str(), replacement_of(rule));
    match rule.action {
        Action::LabelMap => {
            let bad = bad_template(template, scheme);
            refuse_name(rule.action, Field::Replacement, template, bad)
        }
        Action::HashMod => {
            refuse_name(rule.action, Field::TargetLabel, target, bad_name(target, scheme))
        }
        _ => Ok(()),
    }
}

/// Checks that `keepequal` and `dropequal` have no other fields. Even a regex that equals the default is an error if it is written out,
/// because Prometheus compares pointers.
fn equal_fields(rule: &Rule, _: NameScheme) -> Check {
    if !matches!(rule.action, Action::DropEqual | Action::KeepEqual) {
        return Ok(());
    }
    let given = [
        (Field::Regex, rule.regex.is_some()),
        (Field::Modulus, rule.modulus != 0),
        (Field::Separator, separator_of(rule) != SEPARATOR),
        (Field::Replacement, replacement_of(rule) != REPLACEMENT),
    ];
    let only = "'source_labels' and `target_label`";
    refuse_fields(rule.action, &given, only)
}

fn name_fields(rule: &Rule, _: NameScheme) -> Check {
    if !matches!(rule.action, Action::LabelDrop | Action::LabelKeep) {
        return Ok(());
    }
    let given = [
        (Field::SourceLabels, rule.source_labels.is_some()),
        (Field::TargetLabel, !rule.target_label.is_empty()),
        (Field::Modulus, rule.modulus != 0),
        (Field::Separator, separator_of(rule) != SEPARATOR),
        (Field::Replacement, replacement_of(rule) != REPLACEMENT),
    ];
    refuse_fields(rule.action, &given, "'regex'")
}

fn refuse_fields(action: Action, given: &[(Field, bool)], only: &str) -> Check {
    match given.iter().find(|(_, given)| *given) {
        Some(&(field, _)) => {
            let message = format!("{action} action requires only {only}, and no other fields");
            fail(field, message, "remove the field")
        }
        None => Ok(()),
    }
}

fn refuse_name(action: Action, field: Field, name: &str, bad: Option<usize>) -> Check {
    let Some(offset) = bad else { return Ok(()) };
    Err(Failure {
        field,
        offset: Some(offset),
        message: format!("{} is invalid '{field}' for {action} action", Quoted(name)),
        remedy: "give a valid label name; with the legacy name scheme of Prometheus 2, a name has \
            only ASCII letters, digits and underscores, and does not begin with a digit",
    })
}

const fn sets_or_compares_target(action: Action) -> bool {
    !matches!(
        action,
        Action::Keep | Action::Drop | Action::LabelMap | Action::LabelDrop | Action::LabelKeep
    )
}

const fn takes_no_replacement(action: Action) -> bool {
    matches!(action, Action::Lowercase | Action::Uppercase | Action::KeepEqual | Action::DropEqual)
}

fn separator_of(rule: &Rule) -> &str {
    rule.separator.as_deref().unwrap_or(SEPARATOR)
}

fn replacement_of(rule: &Rule) -> &str {
    rule.replacement.as_deref().unwrap_or(REPLACEMENT)
}

/// Returns the place at which a name stops being a valid label name, or `None` if it is valid.
fn bad_name(name: &str, scheme: NameScheme) -> Option<usize> {
    let prefix_allowed = |end: &usize| name.get(..*end).is_some_and(|s| scheme.allows_label(s));
    let ends = name.char_indices().map(|(at, c)| at + c.len_utf8());
    (!scheme.allows_label(name)).then(|| ends.take_while(prefix_allowed).last().unwrap_or(0))
}

/// Returns the place from which on a template cannot become a label name, or `None` if it can. In the legacy scheme, a template must
/// match `^(?:(?:[a-zA-Z_]|\$(?:\{\w+\}|\w+))+\w*)+$`.
fn bad_template(template: &str, scheme: NameScheme) -> Option<usize> {
    if scheme == NameScheme::Utf8 {
        return bad_name(template, scheme);
    }
    let mut rest = template;
    while let Some(first) = rest.chars().next() {
        let at = template.len() - rest.len();
        let good = first.is_ascii_alphabetic() || first == '_' || (at > 0 && is_word(first));
        rest = match rest.strip_prefix('$') {
            Some(after) => match variable(after) {
                Some(after) => after,
                None => return Some(at),
            },
            None if good => rest.get(first.len_utf8()..).unwrap_or(""),
            None => return Some(at),
        };
    }
    template.is_empty().then_some(0)
}

/// Returns the text after a leading `\{\w+\}` or `\w+`.
fn variable(text: &str) -> Option<&str> {
    let (braced, text) = text.strip_prefix('{').map_or((false, text), |text| (true, text));
    let rest = text.trim_start_matches(is_word);
    if rest.len() == text.len() {
        return None;
    }
    if braced { rest.strip_prefix('}') } else { Some(rest) }
}

fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::{bad_name, bad_template};
    use crate::label::NameScheme;

    #[test]
    fn legacy_templates_become_label_names() {
        for template in
            ["label", "label${1}", "${1}label", "${1}", "$1", "asd$2asd", "_${1}_", "$1$2"]
        {
            assert_eq!(bad_template(template, NameScheme::Legacy), None, "{template}");
        }
        for (template, at) in [
            ("", 0),
            ("-label", 0),
            ("${", 0),
            ("$", 0),
            ("${}", 0),
            ("foo${", 3),
            ("0${3}", 0),
            ("-foo${1}bar-", 0),
            ("foo${1}bar-", 10),
            ("$$", 0),
            ("$é", 0),
            ("aé", 1),
            ("${x", 0),
        ] {
            assert_eq!(bad_template(template, NameScheme::Legacy), Some(at), "{template}");
        }
    }

    #[test]
    fn the_offset_is_the_first_invalid_character() {
        for (name, at) in [("", 0), ("1a", 0), ("a-b", 1), ("ab.c", 2), ("é", 0)] {
            assert_eq!(bad_name(name, NameScheme::Legacy), Some(at), "{name}");
        }
        assert_eq!(bad_name("a_1", NameScheme::Legacy), None);
        assert_eq!(bad_name("a b", NameScheme::Utf8), None);
    }
}
