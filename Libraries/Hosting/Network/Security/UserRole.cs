namespace Quorleans.Hosting;

/// <summary>The rights of a user. Each role includes those before it. The numbers are stored.</summary>
internal enum UserRole
{
    /// <summary>Reads keys, pages, jobs and the state of the cluster.</summary>
    Read = 1,

    /// <summary>Also writes keys.</summary>
    Write = 2,

    /// <summary>Also runs jobs, takes backups, changes nodes, groups and users.</summary>
    Operate = 3,
}
