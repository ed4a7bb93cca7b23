//! Joins the rows of several files into one call of `reasons!`, so that they make one enum.

/// Keeps the rows of one file in a macro `rows!`, which adds them to the table.
macro_rules! subject {
    ($($rows:tt)*) => {
        macro_rules! rows {
            ($modules:tt $table:tt) => {
                join_subjects! { @add $modules $table { $($rows)* } }
            };
        }
        pub(super) use rows;
    };
}
pub(super) use subject;

/// Defines an enum with the rows of these modules, in this order.
macro_rules! join_subjects {
    (@add [$next:ident $($rest:ident)*] { $($table:tt)* } { $($rows:tt)* }) => {
        $next::rows! { [$($rest)*] { $($table)* $($rows)* } }
    };
    (@add [] { $($table:tt)* } { $($rows:tt)* }) => {
        reasons! { $($table)* $($rows)* }
    };
    ($(#[$meta:meta])* $name:ident: $($module:ident),+) => {
        join_subjects! { @add [$($module)+] { $(#[$meta])* $name } {} }
    };
}
pub(super) use join_subjects;
